using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connect.Common;

/// <summary>Checks of the built-in connectors' settings.</summary>
internal static class ConfigChecks
{
    /// <summary>A lower limit for an integer setting, for <see cref="ConfigKey.FindProblem"/>.</summary>
    public static Func<object, string?> AtLeast(long min) =>
        value => ToInt64(value) < min ? $"Write a number of at least {min}" : null;

    /// <summary>An inclusive range for an integer setting, for <see cref="ConfigKey.FindProblem"/>.</summary>
    public static Func<object, string?> Between(long min, long max) =>
        value => ToInt64(value) < min || ToInt64(value) > max ? $"Value must be between {min} and {max}" : null;

    /// <summary>
    /// Runs code that reads settings, and returns its <see cref="ConfigException"/> as a problem of one setting.
    /// </summary>
    public static List<ConfigProblem> CatchProblems(string setting, Action read) =>
        CatchErrorMessage(read) is { } error ? [new(setting, error)] : [];

    /// <returns>
    /// The message of the <see cref="ConfigException"/> that the code throws; null if it throws none.
    /// </returns>
    public static string? CatchErrorMessage(Action read)
    {
        try
        {
            read();
            return null;
        }
        catch (ConfigException e)
        {
            return e.Message;
        }
    }

    private static long ToInt64(object value) => Convert.ToInt64(value, CultureInfo.InvariantCulture);
}
