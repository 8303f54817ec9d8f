record 3 ConsumerGroupMetadataValue 0 flexible 0+
  Epoch int32 0+                                              # the group epoch, which grows when members, subscriptions or topics change
  MetadataHash int64 0+ tag 0 0+ = 0  # a hash of the subscribed topics' metadata, 0 for none: a new assignment is due when it changes
