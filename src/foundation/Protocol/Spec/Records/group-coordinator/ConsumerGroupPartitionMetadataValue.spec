record 4 ConsumerGroupPartitionMetadataValue 0 flexible 0+
  Topics []TopicMetadata 0+                                   # one entry a topic
    TopicId uuid 0+                                           # the topic's id
    TopicName string 0+                                       # the topic
    NumPartitions int32 0+                                    # how many partitions the topic has
    PartitionMetadata []PartitionMetadata 0+                  # where the partitions are, empty where unknown
      Partition int32 0+                                      # the partition, from 0
      Racks []string 0+                                       # the racks of the partition's replicas
