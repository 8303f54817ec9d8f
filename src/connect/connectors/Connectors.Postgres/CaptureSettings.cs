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

    public override bool SyncsTables { get; } = config.GetBoolean(TableSync.Setting);

    public bool HasNumericIntervals { get; } = ReadHasNumericIntervals(config);

    public string UnavailablePlaceholder { get; } = config.GetString(CaptureConfig.UnavailablePlaceholder);

    public TimeSpan StatusInterval { get; } = config.GetMs(CaptureConfig.StatusIntervalMs);

    /// <summary>How often the publication's tables are listed.</summary>
    public TimeSpan ListInterval => TimeSpan.FromSeconds(Math.Clamp(StatusInterval.TotalSeconds * 3, 1, 60));

    public override string Scope => $"{base.Scope}\n{Publication}";

    /// <summary>A number has no months, so a copy of a table gets texts unless the user has chosen otherwise.</summary>
    private static bool ReadHasNumericIntervals(ConfigValues config)
    {
        var isChosen = config.Settings.ContainsKey(CaptureConfig.Intervals);
        if (config.GetBoolean(TableSync.Setting) && !isChosen)
        {
            return false;
        }

        return ReadLowerCase(config, CaptureConfig.Intervals) == "numeric";
    }
}
