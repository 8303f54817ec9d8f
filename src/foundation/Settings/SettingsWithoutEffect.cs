using System.Collections.Frozen;

namespace Milena.Settings;

/// <summary>Broker settings that are accepted because Kafka has them, although the features that they control do not exist here yet.</summary>
/// <remarks>The list is an embedded resource. A test compares it with the source code, so that it stays up to date.</remarks>
public static class SettingsWithoutEffect
{
    private static readonly FrozenSet<string> Names = Load().ToFrozenSet();

    public static bool Contains(string name) => Names.Contains(name);

    public static IEnumerable<string> All => Names;

    private static List<string> Load()
    {
        using var stream = typeof(SettingsWithoutEffect).Assembly.GetManifestResourceStream("WithoutEffect.table")
            ?? throw new InvalidOperationException("The table WithoutEffect.table is missing from the assembly.");
        using var reader = new StreamReader(stream);
        var names = new List<string>();
        while (reader.ReadLine() is { } line)
        {
            if (line.Length > 0 && !line.StartsWith('#'))
            {
                names.Add(line);
            }
        }

        return names;
    }
}
