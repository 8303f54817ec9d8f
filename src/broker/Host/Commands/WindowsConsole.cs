using System.Text;

namespace Milena.Host.Commands;

/// <summary>
/// On Windows, .NET prints in the console's code page, which turns most of the world's letters into question marks.
/// </summary>
public static class WindowsConsole
{
    /// <summary>
    /// Switches console output to UTF-16. Redirected output uses UTF-8 and LF, as on other operating systems.
    /// </summary>
    public static void PrintUnicode()
    {
        // With UTF-8 here, .NET would change the code page, and it would stay changed in the user's shell.
        Console.OutputEncoding = Encoding.Unicode;
        if (Console.IsOutputRedirected)
        {
            Console.SetOut(CreateWriter(Console.OpenStandardOutput()));
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(CreateWriter(Console.OpenStandardError()));
        }
    }

    private static StreamWriter CreateWriter(Stream stream) =>
        new(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)) { AutoFlush = true, NewLine = "\n" };
}
