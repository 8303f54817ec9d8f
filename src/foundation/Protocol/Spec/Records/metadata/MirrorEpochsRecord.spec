record 1007 MirrorEpochsRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic
  FirstEpochs []int32 0+                                      # the leader epoch that its last cutover or failback began, by partition
