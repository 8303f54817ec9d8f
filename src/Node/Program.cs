using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Hosting.WindowsServices;
using Milena.Commands;
using Milena.Host.Child;
using Milena.Host.Commands;
using Milena.Node;
using Milena.Operations.Modules;

ChildExitSignal.StopIgnoring();

// SQL Server's driver needs ICU, which would slow every start. .NET loads it when this variable says so, but the driver
// asks the switch alone.
if (Environment.GetEnvironmentVariable("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT")?.ToLowerInvariant() is "false" or "0")
{
    AppContext.SetSwitch("System.Globalization.Invariant", false);
}

// With ICU, the machine's language would decide how numbers and times are written.
CultureInfo.DefaultThreadCurrentCulture = CultureInfo.DefaultThreadCurrentUICulture = CultureInfo.InvariantCulture;

var modules = NodeModules.ListWithDisk();
if (args is [ChildCommand.Word, ..])
{
    // A return would wait for the foreground threads of plug-ins, and the parent waits for this process.
    Environment.Exit(await ChildCommand.RunAsync(modules, args));
}

if (OperatingSystem.IsWindows() && WindowsServiceHelpers.IsWindowsService())
{
    return WindowsService.Run(modules, args);
}

if (OperatingSystem.IsWindows())
{
    WindowsConsole.PrintUnicode();
}

// After a plus, it has the commit that the program was built from, where that is known.
var version =
    typeof(Program).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
var isInteractive = !Console.IsInputRedirected && !Console.IsErrorRedirected;
var terminal = new Terminal(Console.Out, Console.Error)
{
    ReadLine = isInteractive ? Console.ReadLine : null,
    ReadSecret = isInteractive ? PasswordPrompt.Read : null,
    HasScreen = !Console.IsErrorRedirected,
    OpenBytes = Console.IsOutputRedirected ? Console.OpenStandardOutput : null,
};
return await new CommandList(modules, version).RunAsync(args, terminal);

/// <summary>
/// ASP.NET's generator would make this class public, and it would clash with the Program of an application under test.
/// </summary>
internal static partial class Program;
