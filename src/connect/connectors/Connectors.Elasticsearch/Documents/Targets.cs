namespace Milena.Connectors.Elasticsearch;

/// <summary>The index, data stream or alias that the records of a topic go to.</summary>
internal sealed class Targets
{
    private const int MaxNameLength = 255;
    private const int MaxPartLength = 100;

    /// <summary>
    /// Characters that no index name may contain. In a request, some of them select several indices, so a mapping could
    /// reach unrelated ones.
    /// </summary>
    private const string ForbiddenCharacters = "\\/*?\"<>| ,#:";

    private readonly IReadOnlyDictionary<string, string> _resourcesByTopic;
    private readonly string? _streamPrefix;
    private readonly string _streamNamespace;

    /// <exception cref="ConfigException">The mapping of topics to existing resources is invalid.</exception>
    public Targets(ConfigValues config)
    {
        _resourcesByTopic = ParseResourceMap(config);
        var usage = config.GetString(SinkKeys.ResourceUsage);
        var type = config.GetString(SinkKeys.StreamType);
        AreAutoCreated = usage.Equals(SinkKeys.Disabled, StringComparison.OrdinalIgnoreCase);
        if (AreAutoCreated && !type.Equals(SinkKeys.None, StringComparison.OrdinalIgnoreCase))
        {
            _streamPrefix = $"{type.ToLowerInvariant()}-{config.GetString(SinkKeys.StreamDataset)}-";
        }

        _streamNamespace = config.GetString(SinkKeys.StreamNamespace);
        AreStreams = _streamPrefix is not null || usage.EndsWith("DATASTREAM", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Targets data streams that are named by this prefix and the topic.</summary>
    public Targets(string streamPrefix)
    {
        _resourcesByTopic = new Dictionary<string, string>();
        _streamPrefix = streamPrefix;
        _streamNamespace = SinkKeys.TopicVariable;
        AreAutoCreated = true;
        AreStreams = true;
    }

    /// <summary>Whether this connector creates missing targets.</summary>
    public bool AreAutoCreated { get; }

    public bool AreStreams { get; }

    /// <exception cref="ConfigException">An entry is malformed, or a name appears twice.</exception>
    public static IReadOnlyDictionary<string, string> ParseResourceMap(ConfigValues config)
    {
        var entries = config.GetList(SinkKeys.ResourceMap);
        if (entries.Count > config.GetInt(SinkKeys.MaxResources))
        {
            throw new ConfigException(
                SinkKeys.ResourceMap, string.Join(',', entries),
                $"It has {entries.Count} entries, and {SinkKeys.MaxResources} allows {config.GetInt(SinkKeys.MaxResources)}");
        }

        var map = new Dictionary<string, string>();
        foreach (var entry in entries)
        {
            if (entry.Split(':', StringSplitOptions.TrimEntries) is not [{ Length: > 0 } topic, { Length: > 0 } target])
            {
                throw new ConfigException(SinkKeys.ResourceMap, entry, "An entry looks like topic:name");
            }

            if (map.ContainsValue(target) || !map.TryAdd(topic, target))
            {
                throw new ConfigException(SinkKeys.ResourceMap, entry, "Each topic and each name may stand there once");
            }
        }

        return map;
    }

    /// <param name="topic">May contain any string, because a transform can take it from the record.</param>
    /// <exception cref="ConnectException">
    /// The settings map topics to existing resources, but not this topic.
    /// </exception>
    /// <exception cref="DataException">No index can have this name.</exception>
    public string GetTargetName(string topic)
    {
        if (!AreAutoCreated)
        {
            return _resourcesByTopic.GetValueOrDefault(topic)
                ?? throw new ConnectException($"{SinkKeys.ResourceMap} names nothing for the topic '{topic}'.");
        }

        var name = topic.ToLowerInvariant();
        if (name.AsSpan().ContainsAny(ForbiddenCharacters))
        {
            throw new DataException($"No index can have the name '{name}'.");
        }

        if (_streamPrefix is not null)
        {
            return _streamPrefix
                + Shorten(
                    _streamNamespace.Replace(SinkKeys.TopicVariable, name, StringComparison.Ordinal), MaxPartLength);
        }

        name = Shorten(name, MaxNameLength);
        if (name.StartsWith('-') || name.StartsWith('_'))
        {
            name = name[1..];
        }

        return name switch
        {
            "" => throw new DataException($"No index can have the name '{topic}'."),
            "." => "dot",
            ".." => "dotdot",
            _ => name,
        };
    }

    private static string Shorten(string name, int length) => name.Length > length ? name[..length] : name;
}
