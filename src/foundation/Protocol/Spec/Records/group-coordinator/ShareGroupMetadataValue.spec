record 11 ShareGroupMetadataValue 0 flexible 0+
  Epoch int32 0+                                              # the group epoch, which grows when members, subscriptions or topics change
  MetadataHash int64 0+  # a hash of the subscribed topics' metadata, 0 for none: a new assignment is due when it changes
