using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Tags S3 objects with their offset range, their record count and the configured tags.</summary>
internal sealed partial class ObjectTags
{
    private readonly List<KeyValuePair<string, string>> _configuredTags;
    private readonly bool _failsOnError;
    private readonly ILogger _log;

    private ObjectTags(ConfigValues config, ILogger log)
    {
        var pairs = config.GetList(StoreConfig.Tags).Select(tag => tag.Split(':', 2));
        _configuredTags = [.. pairs.Select(pair => KeyValuePair.Create(pair[0].Trim(), pair[1].Trim()))];
        _failsOnError = config.GetString(StoreConfig.TaggingErrors).Equals("fail", StringComparison.OrdinalIgnoreCase);
        _log = log;
    }

    /// <returns>Null if tagging is disabled.</returns>
    public static ObjectTags? From(ConfigValues config, ILogger log) =>
        config.GetBoolean(StoreConfig.Tagging) ? new ObjectTags(config, log) : null;

    public async Task AddAsync(ObjectStore store, string key, OpenObject content, CancellationToken cancellation)
    {
        KeyValuePair<string, string>[] tags =
        [
            KeyValuePair.Create("startOffset", content.FirstOffset.ToString(CultureInfo.InvariantCulture)),
            KeyValuePair.Create("endOffset", content.LastOffset.ToString(CultureInfo.InvariantCulture)),
            KeyValuePair.Create("recordCount", content.Count.ToString(CultureInfo.InvariantCulture)),
            .. _configuredTags,
        ];
        try
        {
            await ((S3Bucket)store.Bucket).TagAsync(key, tags, cancellation);
        }
        catch (IOException e) when (!_failsOnError)
        {
            HasNoTags(_log, key, e.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The object {Key} has no tags: {Reason}")]
    private static partial void HasNoTags(ILogger log, string key, string reason);
}
