using Microsoft.AspNetCore.Http;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>Packages with plug-ins. Kafka's worker has no such path.</summary>
/// <param name="find">See <see cref="ConnectOptions.FindPackages"/>.</param>
internal sealed class PackageEndpoint(Func<bool, CancellationToken, Task<ConnectorPackages>>? find)
{
    public async Task ListAsync(HttpContext context)
    {
        var found = find is null
            ? throw new RefusedException(StatusCodes.Status404NotFound, "This worker has no list of packages.")
            : await find(ConnectRequests.Flag(context, "feeds"), context.RequestAborted);
        await ConnectRequests.AnswerAsync(context, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("packages");
            foreach (var package in found.Packages)
            {
                json.WriteStartObject();
                json.WriteString("id", package.Id);
                json.WriteString("version", package.Version);
                json.WriteString("description", package.Description);
                json.WriteStartArray("types");
                foreach (var kind in package.Kinds)
                {
                    json.WriteStringValue(kind);
                }

                json.WriteEndArray();
                json.WriteString(
                    "state", package.State switch { PackageState.BuiltIn => "BUILT_IN", PackageState.Installed => "INSTALLED", _ => "AVAILABLE" });
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteStartArray("problems");
            foreach (var problem in found.Problems)
            {
                json.WriteStringValue(problem);
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }
}
