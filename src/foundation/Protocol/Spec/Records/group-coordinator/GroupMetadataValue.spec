record 2 GroupMetadataValue 0-4 flexible 4+
  struct MemberMetadata 0+                                    # a member of the group
    MemberId string 0+                                        # the member, as the coordinator named it
    GroupInstanceId string 3+ null 3+ = null ignorable        # the name of a static member, null for a dynamic one (KIP-345)
    ClientId string 0+                                        # the client id that the member's requests carry
    ClientHost string 0+                                      # the address that the member's requests come from
    RebalanceTimeout int32 1+ = -1 ignorable                  # how long the member may take to rejoin, in ms; -1 where unknown
    SessionTimeout int32 0+                                   # the member is out when silent for longer, in ms
    Subscription bytes 0+                                     # what the member said it can do, in bytes only clients understand
    Assignment bytes 0+                                       # the member's share, in bytes only clients understand
  ProtocolType string 0+                                      # what kind of group, such as consumer
  Generation int32 0+                                         # how often the group has rebalanced
  Protocol string 0+ null 0+                                  # the assignor that was chosen, null while there is none
  Leader string 0+ null 0+                                    # the member that computes the assignment, null while there is none
  CurrentStateTimestamp int64 2+ = -1 ignorable               # since when the group is in its state, UTC ms since 1970; -1 where unknown
  Members []MemberMetadata 0+                                 # the members
