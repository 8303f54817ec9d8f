record 1016 UnplacedReplicasRecord 0 flexible 0+
  BrokerId int32 0+                                           # a broker that is to leave
  ReplicaCount int32 0+                                       # how many of its replicas fit on no other broker
