using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Creates the topics that a source writes to, according to its <c>topic.creation.*</c> settings. Without these, the
/// brokers create the topics with their own defaults.
/// </summary>
internal sealed class TopicCreation
{
    public const string Prefix = "topic.creation.";

    private const string Groups = "groups";
    private const string DefaultGroup = "default";
    private const string Partitions = "partitions";
    private const string Replicas = "replication.factor";
    private const string Include = "include";
    private const string Exclude = "exclude";
    private const int BrokerDefault = -1;

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    private readonly AdminClient _admin;
    private readonly List<Group> _groups = [];
    private readonly HashSet<string> _existingTopics = [];

    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public TopicCreation(
        AdminClient admin, IReadOnlyDictionary<string, string?> settings, IReadOnlyDictionary<string, string?> worker)
    {
        _admin = admin;
        var creationSettings = settings.Under(Prefix);
        var isDisabled = "false".Equals(
            worker.GetValueOrDefault("topic.creation.enable"), StringComparison.OrdinalIgnoreCase);
        if (creationSettings.Count == 0 || isDisabled)
        {
            return;
        }

        // As in Kafka, the default group must have both settings, and the other groups inherit them.
        var partitions = ReadCount(creationSettings, DefaultGroup, Partitions);
        var replicas = ReadCount(creationSettings, DefaultGroup, Replicas);
        if (partitions is null || replicas is null)
        {
            var missingKey = partitions is null ? Partitions : Replicas;
            throw new ConfigException($"The required setting \"{Prefix}{DefaultGroup}.{missingKey}\" is missing.");
        }

        // The first matching group wins, so the default group, which includes every topic, comes last.
        foreach (var name in creationSettings.ListOf(Groups).Where(name => name != DefaultGroup).Append(DefaultGroup))
        {
            var group = creationSettings.Under($"{name}.");
            var configs = group.Where(
                pair => pair.Key is not (Partitions or Replicas or Include or Exclude) && pair.Value is not null)
                .ToDictionary(pair => pair.Key, pair => pair.Value!);
            var include = name == DefaultGroup ? [new Regex("")] : ReadPatterns(group, name, Include);
            if (include.Count == 0)
            {
                throw new ConfigException($"The required setting \"{Prefix}{name}.{Include}\" is missing.");
            }

            var exclude = ReadPatterns(group, name, Exclude);
            var groupPartitions = ReadCount(creationSettings, name, Partitions) ?? partitions.Value;
            var groupReplicas = ReadCount(creationSettings, name, Replicas) ?? replicas.Value;
            _groups.Add(new Group(include, exclude, groupPartitions, groupReplicas, configs));
        }
    }

    /// <summary>
    /// Lists the known keys of each topic creation group. The wildcard covers topic settings, which the brokers check.
    /// </summary>
    public static IEnumerable<string> ListKnownKeys(IReadOnlyDictionary<string, string?> settings) =>
        from name in settings.ListOf(Prefix + Groups).Append(DefaultGroup)
        from key in new[] { Partitions, Replicas, Include, Exclude, "*" }
        select $"{Prefix}{name}.{key}";

    /// <summary>Completes when the topic exists, or at once if its creation is left to the brokers.</summary>
    /// <exception cref="ClientException">It cannot be created.</exception>
    public ValueTask EnsureAsync(string topic, CancellationToken cancellation)
    {
        if (_groups.Count == 0 || _existingTopics.Contains(topic))
        {
            return ValueTask.CompletedTask;
        }

        return new ValueTask(CreateTopicIfMissingAsync(topic, cancellation));
    }

    private static int? ReadCount(Dictionary<string, string?> settings, string group, string name)
    {
        if (settings.GetValueOrDefault($"{group}.{name}") is not { } text)
        {
            return null;
        }

        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number is > 0 or BrokerDefault)
        {
            return number;
        }

        throw new ConfigException(
            $"{Prefix}{group}.{name}", text, "Write a number of at least 1, or -1 for the brokers' default");
    }

    private static List<Regex> ReadPatterns(Dictionary<string, string?> group, string name, string setting)
    {
        try
        {
            return
            [
                .. group.ListOf(setting)
                    .Select(pattern => new Regex($"^(?:{pattern})$", RegexOptions.CultureInvariant, MatchTimeout)),
            ];
        }
        catch (ArgumentException e)
        {
            throw new ConfigException($"{Prefix}{name}.{setting}", group[setting], e.Message);
        }
    }

    private async Task CreateTopicIfMissingAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            await _admin.DescribeTopicAsync(topic, cancellation: cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            var group = _groups.First(group => group.Matches(topic));
            int? partitions = group.Partitions == BrokerDefault ? null : group.Partitions;
            int? replicas = group.Replicas == BrokerDefault ? null : group.Replicas;
            try
            {
                await _admin.CreateTopicAsync(topic, partitions, replicas, group.Configs, cancellation);
            }
            catch (ClientException other) when (other.Code == ErrorCode.TopicAlreadyExists)
            {
                // Another task was faster.
            }
        }

        _existingTopics.Add(topic);
    }

    private sealed record Group(
        List<Regex> Include, List<Regex> Exclude, int Partitions, int Replicas, Dictionary<string, string> Configs)
    {
        public bool Matches(string topic) =>
            Include.Exists(regex => regex.IsMatch(topic)) && !Exclude.Exists(regex => regex.IsMatch(topic));
    }
}
