namespace Milena.SchemaRegistry.Rules;

/// <summary>The modes and compatibility levels that apply to a subject.</summary>
internal static class Levels
{
    public const string ReadWrite = "READWRITE";
    public const string ReadOnly = "READONLY";
    public const string ReadOnlyOverride = "READONLY_OVERRIDE";
    public const string Import = "IMPORT";
    public const string Forward = "FORWARD";

    /// <summary>Lets JSON Schemas add and remove properties whatever their content model says.</summary>
    public const string Lenient = "LENIENT";

    public static IReadOnlyList<string> Policies { get; } = ["STRICT", Lenient];

    public static IReadOnlyList<string> Modes { get; } = [ReadWrite, ReadOnly, ReadOnlyOverride, Import, Forward];

    public static IReadOnlyList<string> Compatibilities { get; } =
        [
            Compatibility.None,
            Compatibility.Backward,
            "BACKWARD_TRANSITIVE",
            Compatibility.Forward,
            "FORWARD_TRANSITIVE",
            Compatibility.Full,
            "FULL_TRANSITIVE"
        ];

    /// <summary>Whether registrations in this mode keep the ids and versions from another registry.</summary>
    public static bool IsImportMode(string mode) => mode is Import or Forward;

    public static string GetEffectiveMode(RegistryState state, string? subject)
    {
        // This global mode makes the whole registry read-only, regardless of the modes of subjects.
        if (state.Modes.GetValueOrDefault("") is { Mode: ReadOnlyOverride })
        {
            return ReadOnlyOverride;
        }

        return state.FindNearestSetting(subject, level => state.Modes.GetValueOrDefault(level)?.Mode) ?? ReadWrite;
    }

    /// <summary>
    /// Takes each setting from the nearest level that has it. An alias and an accepted version are never inherited.
    /// </summary>
    public static SubjectConfig GetEffectiveConfig(RegistryState state, string? subject)
    {
        List<SubjectConfig> levels =
            [
                .. SubjectName.LevelsOf(subject ?? "")
                    .Select(level => state.Configs.GetValueOrDefault(level))
                    .OfType<SubjectConfig>(),
            ];
        return new SubjectConfig(Subject: null)
        {
            Alias = state.Configs.GetValueOrDefault(subject ?? "")?.Alias,
            Normalize = FindNearest(config => config.Normalize),
            ValidateFields = FindNearest(config => config.ValidateFields),
            ValidateRules = FindNearest(config => config.ValidateRules),
            AcceptedVersion = state.Configs.GetValueOrDefault(subject ?? "")?.AcceptedVersion,
            CompatibilityLevel = FindNearest(config => config.CompatibilityLevel) ?? Compatibility.Backward,
            CompatibilityGroup = FindNearest(config => config.CompatibilityGroup),
            CompatibilityPolicy = FindNearest(config => config.CompatibilityPolicy),
            DefaultMetadata = FindNearest(config => config.DefaultMetadata),
            OverrideMetadata = FindNearest(config => config.OverrideMetadata),
            DefaultRuleSet = FindNearest(config => config.DefaultRuleSet),
            OverrideRuleSet = FindNearest(config => config.OverrideRuleSet),
        };

        T? FindNearest<T>(Func<SubjectConfig, T> setting) =>
            levels.Select(setting).FirstOrDefault(value => value is not null);
    }

    /// <exception cref="Http.RejectedException">The mode forbids changes.</exception>
    public static void RequireWritable(RegistryState state, string? subject)
    {
        if (GetEffectiveMode(state, subject) is ReadOnly or ReadOnlyOverride)
        {
            throw RegistryErrors.NotPermitted($"Subject {subject} is in read-only mode");
        }
    }
}
