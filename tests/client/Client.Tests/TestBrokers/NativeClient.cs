using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace Milena.Client.Tests.TestBrokers;

internal static class NativeClient
{
    /// <summary>
    /// Loads a librdkafka that ships in Confluent's package. Otherwise the package may fall back to the system's
    /// librdkafka, which may be years older. Repository.Tests has the same workaround.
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
