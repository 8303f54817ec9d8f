using Milena.Connect.Common;
using Milena.Connectors.S3.Iceberg;

namespace Milena.Connectors.S3;

/// <summary>Validates combinations of settings.</summary>
internal static class ConfigCheck
{
    /// <summary>Finds settings that contradict each other.</summary>
    public static IEnumerable<ConfigProblem> FindProblems(ConfigValues config, StoreKind kind)
    {
        var writesNulls = config.GetString(SinkConfig.NullValues).Equals("write", StringComparison.OrdinalIgnoreCase);
        if (writesNulls && !config.GetBoolean(FormatConfig.StoresKeys))
        {
            yield return new ConfigProblem(
                SinkConfig.NullValues,
                $"{SinkConfig.NullValues}=write keeps the keys of records without a value, so it needs {FormatConfig.StoresKeys}=true.");
        }

        if (config.GetString(kind.Compression) != "none"
            && SinkConfig.GetSimpleClassName(config.GetString(FormatConfig.ValuesFormat)) is FormatConfig.Avro
                or FormatConfig.Parquet)
        {
            yield return new ConfigProblem(
                kind.Compression,
                $"{kind.Compression} is for JSON and bytes. Avro and Parquet compress by themselves: {FormatConfig.AvroCodec}, "
                + $"{FormatConfig.ParquetCodec}.");
        }

        if (IcebergConfig.FindProblem(config) is { } iceberg)
        {
            yield return iceberg;
        }

        if (ConfigChecks.CatchErrorMessage(() => FolderPartitioner.From(config)) is { } partitioner)
        {
            yield return new ConfigProblem(PartitionConfig.Partitioner, partitioner);
        }
    }

    /// <summary>Describes the defaults that were chosen, and the settings that have no effect.</summary>
    public static IEnumerable<(string Subject, string? Sentence)> Describe(ConfigValues config, StoreKind kind)
    {
        yield return ("format",
            IsExplicitlySet(config, FormatConfig.ValuesFormat)
                ? null
                : $"JSON, because {FormatConfig.ValuesFormat} is not set.");
        yield return ("objects", DescribeCompletion(config));
        yield return ("settings", DescribeIgnored(config, SinkConfig.IgnoredSettings.Concat(kind.WithoutEffect)));
    }

    /// <returns>Null if none of these settings is given.</returns>
    public static string? DescribeIgnored(ConfigValues config, IEnumerable<string> withoutEffect)
    {
        var ignored = withoutEffect.Where(name => IsExplicitlySet(config, name)).Order(StringComparer.Ordinal).ToList();
        return ignored.Count == 0 ? null : $"These settings have no effect here: {string.Join(", ", ignored)}.";
    }

    private static string? DescribeCompletion(ConfigValues config)
    {
        var isTimed = config.GetLong(SinkConfig.RotateInterval) > 0 || config.GetLong(SinkConfig.RotateSchedule) > 0;
        if (isTimed)
        {
            return null;
        }

        return $"An object appears when a partition has {config.GetInt(SinkConfig.FlushSize)} records more ({SinkConfig.FlushSize}). "
            + $"With {SinkConfig.RotateSchedule}, objects appear by the clock too.";
    }

    public static bool IsExplicitlySet(ConfigValues config, string name) =>
        config.Settings.GetValueOrDefault(name) is not null;
}
