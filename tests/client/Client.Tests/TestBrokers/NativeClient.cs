using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace Milena.Client.Tests.TestBrokers;

internal static class NativeClient
{
    /// <summary>
    /// Left to itself, Confluent's package takes a librdkafka of the system's, which may be years older.
    /// (Repository.Tests does the same.)
    /// </summary>
    [ModuleInitializer]
    internal static void TakeThePackagesOwn()
    {
        var native = Path.Combine(AppContext.BaseDirectory, "runtimes", "linux-x64", "native");
        if (OperatingSystem.IsLinux()
            && Directory.Exists(native)
            && !NativeLibrary.TryLoad(Path.Combine(native, "librdkafka.so"), out _))
        {
            NativeLibrary.SetDllImportResolver(
                typeof(Library).Assembly,
                (name, _, _) =>
                    name == "librdkafka" ? NativeLibrary.Load(Path.Combine(native, "centos8-librdkafka.so")) : 0);
        }
    }
}
