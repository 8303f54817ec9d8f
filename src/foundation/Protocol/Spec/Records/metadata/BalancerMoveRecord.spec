record 1015 BalancerMoveRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic
  PartitionIndex int32 0+                                     # the partition, from 0
  State int8 0+                                               # 0 to forget the move, 1 if it is started, 2 if an operator has taken over
  To []int32 0+                                               # the replicas after the move
  Adding []int32 0+                                           # the brokers that receive a new replica
  Left []int32 0+                                             # the brokers that the partition has left for balance
