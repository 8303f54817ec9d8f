api 15 DescribeGroups 0-6 flexible 5+

request
  Groups []string 0+                                          # the groups to describe
  IncludeAuthorizedOperations bool 3+                         # whether to say what the client may do with each group

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Groups []DescribedGroup 0+                                  # one entry a group
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 6+ null 6+ = null                     # the same in words, null where the code says it all
    GroupId string 0+                                         # the group
    GroupState string 0+                                      # the group's state in words, such as Stable or Empty
    ProtocolType string 0+                                    # what kind of group, such as consumer
    ProtocolData string 0+                                    # the assignor that was chosen, empty where there is none
    Members []DescribedGroupMember 0+                         # one entry a member
      MemberId string 0+                                      # the member, as the coordinator named it
      GroupInstanceId string 4+ null 4+ = null ignorable      # the name of a static member, null for a dynamic one (KIP-345)
      ClientId string 0+                                      # the client id that the member's requests carry
      ClientHost string 0+                                    # the address that the member's requests come from
      MemberMetadata bytes 0+                                 # what the member said it can do, in bytes only clients understand
      MemberAssignment bytes 0+                               # the member's share, in bytes only clients understand
    AuthorizedOperations int32 3+ = -2147483648  # what the client may do with the group, in bits by AclOperation's numbers; the smallest int32 where not asked
