record 0 LegacyOffsetCommitKey 0 flexible none
  Group string 0                                              # the group
  Topic string 0                                              # the topic
  Partition int32 0                                           # the partition, from 0
