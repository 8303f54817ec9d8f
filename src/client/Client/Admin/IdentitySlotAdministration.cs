using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Reads the slot that keeps a cluster's ids apart from those of its mirrors' sources.</summary>
internal static class IdentitySlotAdministration
{
    extension(AdminClient admin)
    {
        /// <returns>Null if the cluster has never had a mirror, or does not tell its slot.</returns>
        /// <exception cref="ClientException">The cluster does not respond, or may not be described.</exception>
        public Task<int?> FindIdentitySlotAsync(CancellationToken cancellation) => admin.Calls.ExecuteSingleAsync<int?>(
            "read the identity slot",
            admin.Calls.Routes.Any,
            async request =>
            {
                if (request.VersionOf(ApiKey.DescribeMirrors) < 0)
                {
                    request.SetResult(key: "", ErrorCode.None, message: null, value: null);
                    return;
                }

                // No mirror has the empty name, so the response is small and needs no permission.
                var response =
                    await request.RequestAsync(new DescribeMirrorsRequest { Mirror = "" }).ConfigureAwait(false);
                int? slot = response.IdentitySlot < 0 ? null : response.IdentitySlot;
                request.SetResult(key: "", response.ErrorCode, message: null, slot);
            },
            cancellation);
    }
}
