using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.PublicApi;

/// <summary>
/// One thing that a user's program may rely on: a type's declaration, one of its base types, a member, or a default
/// value.
/// </summary>
internal sealed partial record ApiFact(string Type, string Text)
{
    public const string Inheritable = "can be inherited";

    private const string Indent = "  ";

    /// <summary>The type's name with its namespace and outer types, but without type parameters.</summary>
    public string QualifiedTypeName => RemoveTypeArguments(Type);

    public string TypeName => QualifiedTypeName.Split('.')[^1];

    /// <summary>The name by which a program uses this fact: that of the member, or else that of the type.</summary>
    public string Name
    {
        get
        {
            if (Text == Inheritable || Text.StartsWith(':'))
            {
                return TypeName;
            }

            var declaration = RemoveTypeArguments(Text.Split([" = ", " where "], StringSplitOptions.None)[0]);
            var member = MemberName().Match(declaration);
            return member.Success ? member.Value : TypeName;
        }
    }

    /// <summary>Writes each type on a line, and its facts indented below it.</summary>
    public static string FormatListing(IEnumerable<ApiFact> facts)
    {
        var listing = new StringBuilder();
        foreach (var type in facts.GroupBy(fact => fact.Type).OrderBy(type => type.Key, StringComparer.Ordinal))
        {
            listing.Append(type.Key).Append('\n');
            foreach (var fact in type)
            {
                listing.Append(Indent).Append(fact.Text).Append('\n');
            }
        }

        return listing.ToString();
    }

    public static IEnumerable<ApiFact> ParseListing(string listing)
    {
        var type = "";
        foreach (var line in listing.Split('\n'))
        {
            if (line.StartsWith(Indent, StringComparison.Ordinal))
            {
                yield return new ApiFact(type, line[Indent.Length..]);
            }
            else
            {
                type = line;
            }
        }
    }

    /// <summary>A program breaks when a fact is gone, or when it must implement or set something new.</summary>
    public static IEnumerable<ApiBreak> FindBreakingChanges(
        IReadOnlySet<ApiFact> released, IReadOnlyList<ApiFact> current)
    {
        foreach (var fact in released.Except(current))
        {
            yield return ApiBreak.Lost(fact);
        }

        var releasedTypes = released.Select(fact => fact.Type).ToHashSet();
        var releasedInterfaces = released.Where(fact => fact.HasKeyword("interface"))
            .Select(fact => fact.Type)
            .ToHashSet();
        foreach (var fact in current.Except(released))
        {
            var mustBeImplemented = fact.HasKeyword("abstract")
                && released.Contains(new ApiFact(fact.Type, Inheritable));
            var mustBeSet = fact.HasKeyword("required") && releasedTypes.Contains(fact.Type);
            var extendsInterface = fact.Text.StartsWith(':') && releasedInterfaces.Contains(fact.Type);
            if (mustBeImplemented || mustBeSet || extendsInterface)
            {
                yield return ApiBreak.Demanded(fact);
            }
        }
    }

    // Ignores the text after " = ", because a string value could contain the keyword.
    private bool HasKeyword(string keyword) => Text.Split(" = ")[0].Split(' ').Contains(keyword);

    private static string RemoveTypeArguments(string text)
    {
        while (InnermostTypeArguments().IsMatch(text))
        {
            text = InnermostTypeArguments().Replace(text, "");
        }

        return text;
    }

    [GeneratedRegex("<[^<>]*>")]
    private static partial Regex InnermostTypeArguments();

    /// <summary>An unqualified name before parameters, before accessors, or at the end of a field.</summary>
    [GeneratedRegex(@"(?<![\w.])\w+(?=\(| \{|$)")]
    private static partial Regex MemberName();
}
