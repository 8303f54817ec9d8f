namespace Milena.Connectors.Postgres;

/// <summary>The settings that only PostgreSQL has.</summary>
internal sealed class CaptureSettings(ConfigValues config)
    : ChangeSettings(config, CaptureConfig.SchemaInclude, CaptureConfig.SchemaExclude)
{
    public string Database { get; } = config.GetString(CaptureConfig.Database);

    public string Slot { get; } = config.GetString(CaptureConfig.Slot);

    public bool DropsSlot { get; } = config.GetBoolean(CaptureConfig.DropSlot);

    public string Publication { get; } = config.GetString(CaptureConfig.Publication);

    public string CreatePublication { get; } = ReadLowerCase(config, CaptureConfig.CreatePublication);

    public bool PublishesThroughRoot { get; } = config.GetBoolean(CaptureConfig.PublishViaPartitionRoot);

    public bool HasNumericIntervals { get; } = ReadLowerCase(config, CaptureConfig.Intervals) == "numeric";

    public string UnavailablePlaceholder { get; } = config.GetString(CaptureConfig.UnavailablePlaceholder);

    public TimeSpan StatusInterval { get; } = config.GetMs(CaptureConfig.StatusIntervalMs);

    /// <summary>How often the publication's tables are listed.</summary>
    public TimeSpan ListInterval => TimeSpan.FromSeconds(Math.Clamp(StatusInterval.TotalSeconds * 3, 1, 60));

    public override string Scope => $"{base.Scope}\n{Publication}";
}
