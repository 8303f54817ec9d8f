using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>Regular expressions of JSONata.</summary>
internal static class JsonataPatterns
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <exception cref="JsonataException">It is none.</exception>
    public static Regex Read(string pattern, RegexOptions options)
    {
        try
        {
            return new Regex(pattern, options | RegexOptions.NonBacktracking, Timeout);
        }
        catch (NotSupportedException)
        {
            // Such as one that looks ahead: its time is no longer in proportion to the text.
            return new Regex(pattern, options, Timeout);
        }
        catch (ArgumentException e)
        {
            throw new JsonataException($"The expression is no JSONata: {e.Message}", e);
        }
    }
}
