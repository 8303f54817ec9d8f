using Milena.Host.Configuration;
using Milena.Operations.Records.Masking;
using Milena.Security;

namespace Milena.Operations.Modules.Consoles;

/// <summary>What the console masks in records.</summary>
/// <param name="Except">The users that see everything.</param>
public sealed record MaskSettings(MaskRules Rules, IReadOnlySet<Principal> Except)
{
    private const string TagsKey = "milena.console.mask.tags";
    private const string FieldsKey = "milena.console.mask.fields";
    private const string ExceptKey = "milena.console.mask.except";

    internal static IReadOnlyList<string> Keys => [TagsKey, FieldsKey, ExceptKey];

    /// <returns>Null if the user sees everything.</returns>
    internal MaskRules? For(Principal user) => Except.Contains(user) ? null : Rules;

    /// <returns>Null where nothing is masked.</returns>
    /// <exception cref="StartupException">A value is invalid.</exception>
    internal static MaskSettings? Read(Dictionary<string, string> settings)
    {
        var tags = ReadList(TagsKey);
        var fields = ReadList(FieldsKey);
        var users = settings.Users(ExceptKey);
        try
        {
            return tags.Count + fields.Count == 0 ? null : new MaskSettings(new MaskRules(tags, fields), users);
        }
        catch (FormatException e)
        {
            throw new StartupException($"{FieldsKey}: {e.Message}");
        }

        List<string> ReadList(string key) =>
            [
                .. settings.GetValueOrDefault(key, "")
                    .Split([',', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            ];
    }
}
