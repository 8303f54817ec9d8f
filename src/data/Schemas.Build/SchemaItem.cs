namespace Milena.Schemas.Build;

/// <summary>A <c>MilenaSchema</c> item of the project.</summary>
/// <param name="Path">The file's full path.</param>
/// <param name="Subject">Empty if the file is not compared with a registry.</param>
/// <param name="Compatibility">The level for the comparison with releases, as the project spells it.</param>
internal sealed record SchemaItem(
    string Path, string Subject = "", string Compatibility = "BACKWARD", bool Generates = true)
{
    /// <summary>Reads the list that the MSBuild targets write: one item per line, in tab-separated columns.</summary>
    /// <remarks>Other lines are skipped. They exist only so that the file changes when other build inputs do.</remarks>
    public static IReadOnlyList<SchemaItem> ReadList(string file)
    {
        var items = new List<SchemaItem>();
        foreach (var line in File.ReadLines(file))
        {
            if (line.Split('\t') is [var path, var subject, var compatibility, var generatesText])
            {
                var generates = generatesText.Equals("true", StringComparison.OrdinalIgnoreCase);
                items.Add(new SchemaItem(path, subject, compatibility, generates));
            }
        }

        return items;
    }
}
