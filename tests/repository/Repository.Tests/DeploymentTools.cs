namespace Milena.Repository.Tests;

/// <summary>Skips tests, even in CI, when a required tool that Debian does not package is missing.</summary>
internal static class DeploymentTools
{
    public static void SkipIfMissing(params string[] programs)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        var missing = Array.Find(
            programs, program => !Array.Exists(folders, folder => File.Exists(Path.Combine(folder, program))));
        Skip.If(
            missing is not null,
            $"{missing} is not on the path. conda-forge has kubernetes-helm, docker-compose, kubernetes-server and etcd.");
    }
}
