api 77 ShareGroupDescribe 1-1 flexible 0+

request
  GroupIds []string 0+                                        # the groups to describe
  IncludeAuthorizedOperations bool 0+                         # whether to say what the client may do with each group

response
  struct TopicPartitions 0+                                   # partitions of one topic
    TopicId uuid 0+                                           # the topic's id
    TopicName string 0+                                       # the topic
    Partitions []int32 0+                                     # the partitions, from 0
  struct Assignment 0+                                        # what a member has, or is to have
    TopicPartitions []TopicPartitions 0+                      # partitions by topic
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Groups []DescribedGroup 0+                                  # one entry a group
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+ = null                     # the same in words, null where the code says it all
    GroupId string 0+                                         # the share group
    GroupState string 0+                                      # the group's state in words, such as Stable or Empty
    GroupEpoch int32 0+                                       # the group epoch, which grows when members, subscriptions or topics change
    AssignmentEpoch int32 0+                                  # the group epoch that the assignment was computed for
    AssignorName string 0+                                    # the assignor in use
    Members []Member 0+                                       # one entry a member
      MemberId string 0+                                      # the member, as the coordinator named it
      RackId string 0+ null 0+ = null                         # where the member is, null where unknown
      MemberEpoch int32 0+                                    # the epoch of the member: which assignment it has come to
      ClientId string 0+                                      # the client id that the member's requests carry
      ClientHost string 0+                                    # the address that the member's requests come from
      SubscribedTopicNames []string 0+                        # the topics the member subscribes to
      Assignment Assignment 0+                                # the member's share, in bytes only clients understand
    AuthorizedOperations int32 0+ = -2147483648  # what the client may do with the group, in bits by AclOperation's numbers; the smallest int32 where not asked
