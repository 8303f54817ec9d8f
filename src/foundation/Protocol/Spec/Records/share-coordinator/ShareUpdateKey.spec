record 1 ShareUpdateKey 0 flexible none
  GroupId string 0                                            # the share group
  TopicId uuid 0                                              # the topic's id
  Partition int32 0                                           # the partition, from 0
