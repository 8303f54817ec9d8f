record 7 ConsumerGroupTargetAssignmentMemberKey 0 flexible none
  GroupId string 0                                            # the consumer group
  MemberId string 0                                           # the member, as the coordinator named it
