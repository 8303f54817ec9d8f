api 52 Vote 0-2 flexible 0+

request
  ClusterId string 0+ null 0+ = null                          # the cluster, null where the client does not care
  VoterId int32 1+ = -1 ignorable                             # the node whose vote is asked for
  Topics []TopicData 0+                                       # one entry a topic: the metadata topic
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ReplicaEpoch int32 0+                                   # the epoch of the election that the candidate stands in
      ReplicaId int32 0+                                      # the candidate
      ReplicaDirectoryId uuid 1+ ignorable                    # the log directory of the candidate, all zero where unknown
      VoterDirectoryId uuid 1+ ignorable                      # the log directory that the voter's log lies in
      LastOffsetEpoch int32 0+                                # the leader epoch of the last record the candidate holds
      LastOffset int64 0+                                     # the end of the candidate's log, exclusive
      PreVote bool 2+  # whether it is only asked if the vote would be granted, before an epoch is spent on it (KIP-996)
  RecoveryEpoch int32 0+ tag 10010 0+ ignorable               # Milena's own: the epoch of the last forced recovery in the sender's metadata log

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Topics []TopicData 0+                                       # one entry a topic: the metadata topic
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 0+                                    # the leader epoch
      VoteGranted bool 0+                                     # whether the candidate gets the vote
  NodeEndpoints []NodeEndpoint 1+ tag 0 1+                    # where to reach the leaders named above
    NodeId int32 1+                                           # the broker
    Host string 1+                                            # the host name or address
    Port uint16 1+                                            # the port
