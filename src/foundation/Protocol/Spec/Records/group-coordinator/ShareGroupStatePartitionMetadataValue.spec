record 15 ShareGroupStatePartitionMetadataValue 0 flexible 0+
  struct TopicPartitionsInfo 0+                               # partitions of one topic
    TopicId uuid 0+                                           # the topic's id
    TopicName string 0+                                       # the topic
    Partitions []int32 0+                                     # the partitions, from 0
  struct TopicInfo 0+                                         # a topic
    TopicId uuid 0+                                           # the topic's id
    TopicName string 0+                                       # the topic
  InitializingTopics []TopicPartitionsInfo 0+                 # the partitions whose share state is being set up
  InitializedTopics []TopicPartitionsInfo 0+                  # the partitions whose share state is there
  DeletingTopics []TopicInfo 0+                               # the topics whose share state is being deleted
