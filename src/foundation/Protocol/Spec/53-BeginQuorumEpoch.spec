api 53 BeginQuorumEpoch 0-1 flexible 1+

request
  ClusterId string 0+ null 0+ = null                          # the cluster, null where the client does not care
  VoterId int32 1+ = -1 ignorable                             # the node that is notified of the leader
  Topics []TopicData 0+                                       # one entry a topic
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      VoterDirectoryId uuid 1+ ignorable                      # the log directory that the voter's log lies in
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 0+                                    # the leader epoch
  LeaderEndpoints []LeaderEndpoint 1+ ignorable               # where to reach the leader, listener by listener
    Name string 1+                                            # the listener
    Host string 1+                                            # the host name or address
    Port uint16 1+                                            # the port
  RecoveryEpoch int32 1+ tag 10010 1+ ignorable               # Milena's own: the epoch of the last forced recovery in the sender's metadata log

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Topics []TopicData 0+                                       # one entry a topic
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 0+                                    # the leader epoch
  NodeEndpoints []NodeEndpoint 1+ tag 0 1+                    # where to reach the leaders named above
    NodeId int32 1+                                           # the broker
    Host string 1+                                            # the host name or address
    Port uint16 1+                                            # the port
