data QuorumStateData 0-1 flexible 0+
  ClusterId string 0                                          # the cluster's id
  LeaderId int32 0+ = -1                                      # the leader of the epoch, -1 where unknown
  LeaderEpoch int32 0+ = -1                                   # the epoch, -1 where unknown
  VotedId int32 0+ = -1                                       # the candidate this node voted for in the epoch, -1 for none
  VotedDirectoryId uuid 1+                                    # that candidate's log directory
  AppliedOffset int64 0                                       # a leftover: 0
  CurrentVoters []Voter 0 null 0                              # the nodes that vote, null where unknown
    VoterId int32 0                                           # the voter
