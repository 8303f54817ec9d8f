using System.Collections;
using Milena.Broker;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Rules;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Calls every API as five clients: an anonymous client, a user without permissions, a user with exactly the required
/// permissions, a user who is denied one of them, and an administrator.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class AuthorizationTests
{
    /// <summary>
    /// Columns: the API, the permissions that its request in <see cref="Requests"/> needs, and the error for a client
    /// that lacks the first permission. "hidden" marks APIs that omit the data instead of returning an error.
    /// </summary>
    private const string Matrix = """
        Produce                       Write Topic secret                                                  TopicAuthorizationFailed
        Fetch                         Read Topic secret                                                   TopicAuthorizationFailed
        FetchCompressed               Read Topic secret                                                   TopicAuthorizationFailed
        AppendToKeys                  Write Topic secret                                                  TopicAuthorizationFailed
        ReadKey                       Read Topic secret                                                   TopicAuthorizationFailed
        RestoreRecords                AlterConfigs Topic secret, Write Topic secret                       TopicAuthorizationFailed
        ListOffsets                   Describe Topic secret                                               TopicAuthorizationFailed
        Metadata                      Describe Topic secret                                               TopicAuthorizationFailed
        OffsetCommit                  Read Group group, Read Topic open                                   GroupAuthorizationFailed
        OffsetFetch                   Describe Group group                                                GroupAuthorizationFailed
        FindCoordinator               Describe Group group                                                GroupAuthorizationFailed
        JoinGroup                     Read Group group                                                    GroupAuthorizationFailed
        Heartbeat                     Read Group group                                                    GroupAuthorizationFailed
        LeaveGroup                    Read Group group                                                    GroupAuthorizationFailed
        SyncGroup                     Read Group group                                                    GroupAuthorizationFailed
        DescribeGroups                Describe Group group                                                GroupAuthorizationFailed
        ListGroups                    Describe Group group                                                hidden
        CreateTopics                  Create Topic new                                                    TopicAuthorizationFailed
        DeleteTopics                  Delete Topic secret                                                 TopicAuthorizationFailed
        DeleteRecords                 Delete Topic secret                                                 TopicAuthorizationFailed
        InitProducerId                Write Topic open                                                    ClusterAuthorizationFailed
        AddPartitionsToTxn            Write TransactionalId secret, Write Topic open                      TransactionalIdAuthorizationFailed
        AddOffsetsToTxn               Write TransactionalId secret, Read Group group                      TransactionalIdAuthorizationFailed
        EndTxn                        Write TransactionalId secret                                        TransactionalIdAuthorizationFailed
        PauseCommits                  Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        ReadReplica                   ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        WriteTxnMarkers               ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        TxnOffsetCommit               Write TransactionalId secret, Read Group group, Read Topic open     TransactionalIdAuthorizationFailed
        DescribeProducers             Read Topic secret                                                   TopicAuthorizationFailed
        DescribeTransactions          Describe TransactionalId secret                                     TransactionalIdAuthorizationFailed
        ListTransactions              Describe TransactionalId secret                                     hidden
        OffsetForLeaderEpoch          Describe Topic secret                                               TopicAuthorizationFailed
        DescribeConfigs               DescribeConfigs Topic secret                                        TopicAuthorizationFailed
        AlterConfigs                  AlterConfigs Topic secret                                           TopicAuthorizationFailed
        AlterReplicaLogDirs           Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeLogDirs               Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        CreatePartitions              Alter Topic secret                                                  TopicAuthorizationFailed
        DeleteGroups                  Delete Group group                                                  GroupAuthorizationFailed
        ElectLeaders                  Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        IncrementalAlterConfigs       AlterConfigs Cluster kafka-cluster                                  ClusterAuthorizationFailed
        AlterPartitionReassignments   Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        ListPartitionReassignments    Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        OffsetDelete                  Delete Group group                                                  GroupAuthorizationFailed
        DescribeQuorum                Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        UpdateFeatures                Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeCluster               Describe Cluster kafka-cluster                                      hidden
        DescribeReport                DescribeConfigs Cluster kafka-cluster, Describe Cluster kafka-cluster  ClusterAuthorizationFailed
        DescribeLosses                Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        AcknowledgeLosses             Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeLogHistories          Describe Topic secret                                               TopicAuthorizationFailed
        AddForks                      AlterConfigs Topic secret                                           TopicAuthorizationFailed
        DescribeMirrors               Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        AlterMirror                   Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        CopyGroupOffsets              Read Group group                                                    GroupAuthorizationFailed
        DescribeScramKeys             Alter Cluster kafka-cluster, ClusterAction Cluster kafka-cluster    ClusterAuthorizationFailed
        SetScramKeys                  Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeUserScramCredentials  Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        AlterUserScramCredentials     Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeAcls                  Describe Cluster kafka-cluster                                      ClusterAuthorizationFailed
        CreateAcls                    Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DeleteAcls                    Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        DescribeClientQuotas          DescribeConfigs Cluster kafka-cluster                               ClusterAuthorizationFailed
        AlterClientQuotas             AlterConfigs Cluster kafka-cluster                                  ClusterAuthorizationFailed
        UnregisterBroker              Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        ListConfigResources           DescribeConfigs Cluster kafka-cluster                               ClusterAuthorizationFailed
        DescribeTopicPartitions       Describe Topic secret                                               TopicAuthorizationFailed
        AddRaftVoter                  Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        RemoveRaftVoter               Alter Cluster kafka-cluster                                         ClusterAuthorizationFailed
        ConsumerGroupHeartbeat        Read Group group                                                    GroupAuthorizationFailed
        ConsumerGroupDescribe         Describe Group group                                                GroupAuthorizationFailed
        ShareGroupHeartbeat           Read Group group                                                    GroupAuthorizationFailed
        ShareGroupDescribe            Describe Group group                                                GroupAuthorizationFailed
        StreamsGroupHeartbeat         Read Group group                                                    GroupAuthorizationFailed
        StreamsGroupDescribe          Describe Group group                                                GroupAuthorizationFailed
        ShareFetch                    Read Group group                                                    GroupAuthorizationFailed
        ShareAcknowledge              Read Group group                                                    GroupAuthorizationFailed
        InitializeShareGroupState     ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        ReadShareGroupState           ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        WriteShareGroupState          ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        DeleteShareGroupState         ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        ReadShareGroupStateSummary    ClusterAction Cluster kafka-cluster                                 ClusterAuthorizationFailed
        DescribeShareGroupOffsets     Describe Group group                                                GroupAuthorizationFailed
        AlterShareGroupOffsets        Read Group group                                                    GroupAuthorizationFailed
        DeleteShareGroupOffsets       Delete Group group                                                  GroupAuthorizationFailed
        """;

    private const string Hidden = "hidden";
    private const string Allowed = "allowed";

    private static readonly (string Api, string[] Rights, string Error)[] Rows =
        [
            .. Matrix.ReplaceLineEndings("\n").Split('\n')
                .Select(
                    line => line.Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                .Select(row => (row[0], row[1].Split(", "), row[2]))
        ];

    [Fact]
    public void Every_api_has_a_row_in_the_matrix() =>
        Assert.Equal(Requests.Select(request => $"{request.Key}").Order(StringComparer.Ordinal),
            Rows.Select(row => row.Api).Order(StringComparer.Ordinal));

    [Fact]
    public async Task Each_api_serves_each_kind_of_client_as_the_matrix_says()
    {
        var mismatches = new List<string>();
        foreach (var (api, rights, error) in Rows)
        {
            var rules = new List<AccessRule> { Rule("Describe Topic other", "nobody") };
            rules.AddRange(rights.SelectMany(right => new[] { Rule(right, "right"), Rule(right, "denied") }));
            rules.Add(Rule(rights[0], "denied") with { Permission = RulePermission.Deny });
            var byId = rules.ToDictionary(_ => Guid.NewGuid());
            _rules.OverridingAuthorizer = new RuleAuthorizer(
                () => byId, ["User:administrator"], allowWithoutRule: false);
            foreach (var (client, expected)
                in new[]
                {
                    ("ANONYMOUS", error),
                    ("nobody", error),
                    ("right", Allowed),
                    ("denied", error),
                    ("administrator", Allowed),
                })
            {
                var response = await GetAuthorizationOutcomeAsync(Enum.Parse<ApiKey>(api), Principal.User(client));
                if (response != expected)
                {
                    mismatches.Add($"{api} as {client}: {response}, and not {expected}");
                }
            }
        }

        Assert.True(mismatches.Count == 0, string.Join('\n', mismatches));
    }

    [Theory]
    [InlineData("", ErrorCode.None)]
    [InlineData("site", ErrorCode.ClusterAuthorizationFailed)]
    public async Task Only_the_identity_slot_of_a_mirror_needs_no_permission(string mirror, ErrorCode expected)
    {
        var connection = new ClientConnection("test", "PLAINTEXT", "10.0.0.1", default)
        {
            Principal = Principal.User("nobody"),
        };
        var context = new RequestContext(connection, (short)ApiKey.DescribeMirrors, 0, 1, null);
        _rules.OverridingAuthorizer = new RuleAuthorizer(
            () => new Dictionary<Guid, AccessRule>(), ["User:administrator"], allowWithoutRule: false);

        var response = await _broker.Dispatcher
            .DispatchAsync(context, new DescribeMirrorsRequest { Mirror = mirror }).AsTask().InTime();

        Assert.Equal(expected, Assert.IsType<DescribeMirrorsResponse>(response).ErrorCode);
    }

    private static AccessRule Rule(string right, string user)
    {
        if (right.Split(' ') is not [var operation, var type, var name])
        {
            throw new ArgumentException($"'{right}' is no right.");
        }

        return new(
            Enum.Parse<ResourceType>(type), name, RulePattern.Literal, $"User:{user}", "*",
            Enum.Parse<Operation>(operation), RulePermission.Allow);
    }

    /// <returns>"allowed", "hidden", or the error that is about permissions.</returns>
    private async Task<string> GetAuthorizationOutcomeAsync(ApiKey key, Principal client)
    {
        var (_, version, request) = Requests.Single(entry => entry.Key == key);
        var context = new RequestContext(
            new ClientConnection("test", "PLAINTEXT", "10.0.0.1", default) { Principal = client },
            (short)key,
            version,
            1,
            null)
        { Authorizer = _rules };
        if (_broker.Dispatcher.Handlers.Single(handler => handler.Key == key) is IGuardedApiHandler guarded
            && context.Check(guarded.Permissions[0].Operation, guarded.ResourceOf(request)) == ErrorCode.None)
        {
            // Do not dispatch: the handler needs components that this test broker lacks, such as a quorum.
            return Allowed;
        }

        var response = (await _broker.Dispatcher.DispatchAsync(context, request).AsTask().InTime())!;
        if (response is FetchCompressedResponse packed)
        {
            response = DecompressFetchResponse(packed);
        }

        return response switch
        {
            // This broker has no groups or transactions to list, so query the authorizer directly.
            ListGroupsResponse => GetVisibility(Resource.Group(Group)),
            ListTransactionsResponse => GetVisibility(Resource.TransactionalId(Secret)),
            DescribeClusterResponse cluster => cluster.ClusterAuthorizedOperations == 0 ? Hidden : Allowed,
            _ => CollectErrorCodes(response)
                .Where(AuthorizationErrors.Contains)
                .Select(error => $"{error}")
                .FirstOrDefault(Allowed),
        };

        string GetVisibility(Resource resource) => context.Allows(Operation.Describe, resource) ? Allowed : Hidden;
    }

    private static IEnumerable<ErrorCode> CollectErrorCodes(object message) =>
        message.GetType().GetProperties().Where(property => property.GetIndexParameters().Length == 0)
        .Select(property => property.GetValue(message)).SelectMany(value => value switch
        {
            ErrorCode error => [error],
            string => [],
            IEnumerable parts =>
                parts.Cast<object>().Where(part => part.GetType().IsClass).SelectMany(CollectErrorCodes),
            _ => Enumerable.Empty<ErrorCode>(),
        });
}
