record 1010 DeletedTopicRecord 0 flexible 0+
  Name string 0+                                              # the topic
  NextLeaderEpoch int32 0+                                    # the lowest leader epoch that it has not used; 0 to forget the name
  MetadataOffset int64 0+                                     # the offset of the metadata before the deletion
