namespace Milena.Schemas.Build.Checking;

/// <param name="Name">The version's name in messages, such as <c>release 2</c>.</param>
internal sealed record EarlierVersion(string Name, ParsedSchema Schema);

/// <summary>A registry compatibility level. It defines which schema versions must read each other's data.</summary>
internal sealed record Level(string Name)
{
    private static readonly string[] ValidNames =
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

    public static string Names => string.Join(", ", ValidNames);

    public bool IsNone => Name == "NONE";

    /// <inheritdoc cref="ReadingCheck.Lenient"/>
    public bool IsLenient { get; init; }

    /// <returns>Null if no level has the name.</returns>
    public static Level? Parse(string? name)
    {
        var upperCaseName = name?.ToUpperInvariant() ?? "";
        return ValidNames.Contains(upperCaseName) ? new Level(upperCaseName) : null;
    }

    /// <summary>Reports each problem once, for the newest version that has it.</summary>
    /// <param name="earlier">The newest first.</param>
    public void Compare(SchemaFile file, IEnumerable<EarlierVersion> earlier, BuildLog log)
    {
        var direction = Name.Split('_')[0];
        var isTransitive = Name.EndsWith("_TRANSITIVE", StringComparison.Ordinal);
        var versionsToCheck = (isTransitive ? earlier : earlier.Take(1)).ToList();
        var reported = new HashSet<BrokenField>();
        if (!IsNone)
        {
            ReportChangedUnits(file, versionsToCheck, log);
        }

        foreach (var version in versionsToCheck)
        {
            if (direction is "BACKWARD" or "FULL")
            {
                ReportBrokenFields(version, readerIsOlder: false, $"this schema cannot read data of {version.Name}");
            }

            if (direction is "FORWARD" or "FULL")
            {
                ReportBrokenFields(version, readerIsOlder: true, $"{version.Name} cannot read data of this schema");
            }
        }

        void ReportBrokenFields(EarlierVersion version, bool readerIsOlder, string summary)
        {
            var check = new ReadingCheck(readerIsOlder, IsLenient);
            foreach (var field in BrokenField.Find(file.Schema, version.Schema, check))
            {
                if (!reported.Add(field))
                {
                    continue;
                }

                var location = field.Name.Length > 0 ? $"Field '{field.Name}'" : "The root";
                var message = $"{location}: {summary}, as {Name} demands. "
                    + Fixes.Describe(field.Problem, readerIsOlder);
                log.Error(Finding.Incompatible, file.Path, message, file.FindLineNumber(field.Place));
            }
        }
    }

    private static void ReportChangedUnits(SchemaFile file, IEnumerable<EarlierVersion> versions, BuildLog log)
    {
        var warnings = versions.Select(old => AvroUnitChanges.CreateWarning(old.Schema, old.Name, file.Schema));
        if (warnings.OfType<string>().FirstOrDefault() is { } warning)
        {
            log.Info(Finding.UnitChanged, file.Path, warning);
        }
    }
}
