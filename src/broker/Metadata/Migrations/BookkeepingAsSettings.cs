using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Migrations;

/// <summary>
/// The <see cref="BookkeepingImage"/> as releases up to 0.5.0 store it: as the settings of resources that no request
/// can name.
/// </summary>
internal static class BookkeepingAsSettings
{
    private const string TakenOver = "held";
    private const string VoterCount = "count";
    private const string ReleasedVoters = "released";

    private static readonly ConfigResource NodeIds = new(ConfigResourceType.Broker, "given-ids");
    private static readonly ConfigResource Voters = new(ConfigResourceType.Broker, "voters");
    private static readonly ConfigResource Survivors = new(ConfigResourceType.BrokerLogger, "awaited-survivors");
    private static readonly ConfigResource Moves = new(ConfigResourceType.BrokerLogger, "balancer-moves");
    private static readonly ConfigResource Unplaced = new(ConfigResourceType.BrokerLogger, "balancer-unplaced");

    /// <returns>The typed record with the same effect; null for another setting.</returns>
    public static IMessage? TryRead(ConfigRecord record, BookkeepingImage before)
    {
        var resource = new ConfigResource((ConfigResourceType)record.ResourceType, record.ResourceName);
        var name = record.Name;
        var value = record.Value;
        return resource switch
        {
            _ when resource == NodeIds => new NodeIdRecord { DirectoryId = ParseUuid(name), NodeId = ParseNumber(value!) },
            _ when resource == Voters => ChangeLedger(before.Voters, name, value).ToRecord(),
            _ when resource == Survivors =>
                new AwaitedSurvivorRecord { BrokerId = ParseNumber(name), IsAwaited = value is not null },
            _ when resource == Moves => ParseMove(name, value),
            _ when resource == Unplaced =>
                new UnplacedReplicasRecord { BrokerId = ParseNumber(name), ReplicaCount = ParseNumber(value ?? "0") },
            _ => null,
        };
    }

    /// <returns>The config records with the same effect; the record itself if it is of another kind.</returns>
    public static IEnumerable<IMessage> Write(IMessage record) => record switch
    {
        NodeIdRecord node => [CreateSetting(NodeIds, Uuid.ToText(node.DirectoryId), FormatNumber(node.NodeId))],
        VoterLedgerRecord ledger => FormatLedger(VoterLedger.Of(ledger)),
        AwaitedSurvivorRecord survivor =>
            [CreateSetting(Survivors, FormatNumber(survivor.BrokerId), survivor.IsAwaited ? "true" : null)],
        BalancerMoveRecord move =>
            [CreateSetting(Moves, $"{move.TopicId:N}-{FormatNumber(move.PartitionIndex)}", FormatMove(move))],
        UnplacedReplicasRecord { BrokerId: var id, ReplicaCount: var count } =>
            [CreateSetting(Unplaced, FormatNumber(id), count == 0 ? null : FormatNumber(count))],
        _ => [record],
    };

    private static VoterLedger ChangeLedger(VoterLedger ledger, string name, string? value) => name == VoterCount
        ? ledger with { Count = value is null ? null : ParseNumber(value) }
        : ledger with { Released = [.. (value?.Split(',') ?? []).Select(ParseVoter)] };

    private static ReplicaKey ParseVoter(string text)
    {
        var parts = text.Split(':');
        return new ReplicaKey(ParseNumber(parts[0]), ParseUuid(parts[^1]));
    }

    private static IMessage[] FormatLedger(VoterLedger ledger) =>
    [
        CreateSetting(Voters, VoterCount, ledger.Count?.ToString(CultureInfo.InvariantCulture)),
        CreateSetting(Voters, ReleasedVoters, ledger.Released.IsEmpty ? null : string.Join(',', ledger.Released)),
    ];

    /// <param name="text">Such as <c>1,2,4;4;3</c>.</param>
    private static BalancerMoveRecord ParseMove(string partition, string? text)
    {
        var parts = partition.Split('-');
        var key = (Guid.Parse(parts[0]), ParseNumber(parts[1]));
        return text?.Split(';') switch
        {
            null => BalancerRecords.ForgetMove(key),
            [var to, var adding, var left] =>
                BalancerRecords.WriteMove(key, new(ParseBrokers(to), ParseBrokers(adding), ParseBrokers(left))),
            _ => BalancerRecords.WriteMove(key, move: null),
        };
    }

    private static string? FormatMove(BalancerMoveRecord move) => (MoveState)move.State switch
    {
        MoveState.Started => $"{string.Join(',', move.To)};{string.Join(',', move.Adding)};{string.Join(',', move.Left)}",
        MoveState.TakenOver => TakenOver,
        _ => null,
    };

    private static ImmutableArray<int> ParseBrokers(string text) =>
        [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(ParseNumber)];

    private static Guid ParseUuid(string text) => Uuid.TryParse(text, out var id)
        ? id
        : throw new InvalidDataException($"The metadata names '{text}' as a node's directory.");

    private static int ParseNumber(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string FormatNumber(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static ConfigRecord CreateSetting(ConfigResource resource, string name, string? value) =>
        new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Name = name, Value = value };
}
