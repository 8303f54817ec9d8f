record 14 ShareGroupCurrentMemberAssignmentKey 0 flexible none
  GroupId string 0                                            # the share group
  MemberId string 0                                           # the member, as the coordinator named it
