using Microsoft.Win32.SafeHandles;
using Milena.Platform.Text;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Cli;

/// <summary>Reads files given on the command line. Errors and notices include the file name.</summary>
internal static class UserFiles
{
    /// <summary>The folder in which commands store per-user data. It may not exist yet.</summary>
    public static string DataFolder => Path.Combine(
        Environment.GetFolderPath(
            Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "milena");

    /// <summary>Reads a script, a schema or JSON.</summary>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static string ReadText(string file) => Read(file, bytes => TextFile.WithLineFeeds(TextFile.Decode(bytes)));

    /// <summary>
    /// Reads a <c>.properties</c> file that may contain passwords. If a key is repeated, its last value wins.
    /// </summary>
    /// <inheritdoc cref="ReadText"/>
    /// <param name="known">The valid keys; any other key causes a warning. Null if the caller checks the keys.</param>
    public static Dictionary<string, string> ReadSettings(string file, Action<string> tell, KnownKeys? known = null)
    {
        var warn = PrefixWithFileName(file, tell);
        var settings = Read(file, bytes => ParseProperties(TextFile.Decode(bytes)));
        if (known is not null)
        {
            foreach (var warning in known.Check(settings.Keys))
            {
                warn(warning);
            }
        }

        return settings;
    }

    /// <exception cref="FormatException">An escape is invalid.</exception>
    public static Dictionary<string, string> ParseProperties(string properties) =>
        JavaProperties.Parse(properties)
            .GroupBy(pair => pair.Key)
            .ToDictionary(key => key.Key, key => key.Last().Value);

    /// <exception cref="CommandException">The file cannot be read, or <paramref name="parse"/> refuses it.</exception>
    public static T Read<T>(string file, Func<byte[], T> parse)
    {
        try
        {
            return parse(File.ReadAllBytes(file));
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            throw new CommandException($"The file {file} cannot be read: {e.Message}");
        }
    }

    public static Action<string> PrefixWithFileName(string file, Action<string> tell) =>
        notice => tell($"milena: {file}: {notice}");

    /// <summary>Opens standard input. The stream can seek if a shell on Unix has redirected a file to it.</summary>
    /// <param name="stopped">Cancelled by Ctrl+C, if the command handles that signal.</param>
    public static Stream OpenInput(CancellationToken stopped)
    {
        if (Console.IsInputRedirected && !OperatingSystem.IsWindows())
        {
            const int StandardInputDescriptor = 0;
            var file = new FileStream(new SafeFileHandle(StandardInputDescriptor, ownsHandle: false), FileAccess.Read);
            if (file.CanSeek)
            {
                return file;
            }
        }

        return new PipedInput(Console.OpenStandardInput(), stopped);
    }
}
